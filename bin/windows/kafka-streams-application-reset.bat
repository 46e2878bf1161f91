@"%~dp0gregor.bat" streams-application-reset %*

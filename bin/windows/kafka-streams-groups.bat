@"%~dp0gregor.bat" streams-groups %*

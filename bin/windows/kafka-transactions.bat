@"%~dp0gregor.bat" transactions %*

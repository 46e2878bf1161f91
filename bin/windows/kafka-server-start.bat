@"%~dp0gregor.bat" server-start %*

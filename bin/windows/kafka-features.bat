@"%~dp0gregor.bat" features %*

@"%~dp0gregor.bat" groups %*

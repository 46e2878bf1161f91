@"%~dp0gregor.bat" topics %*

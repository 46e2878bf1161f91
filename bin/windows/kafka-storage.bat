@"%~dp0gregor.bat" storage %*

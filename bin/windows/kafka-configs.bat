@"%~dp0gregor.bat" configs %*

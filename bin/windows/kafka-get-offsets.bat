@"%~dp0gregor.bat" get-offsets %*

@"%~dp0gregor.bat" console-producer %*

@"%~dp0gregor.bat" console-consumer %*

@"%~dp0gregor.bat" run-class %*

@"%~dp0gregor.bat" delegation-tokens %*

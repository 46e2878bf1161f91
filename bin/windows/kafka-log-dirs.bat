@"%~dp0gregor.bat" log-dirs %*

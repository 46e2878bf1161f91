@"%~dp0gregor.bat" delete-records %*

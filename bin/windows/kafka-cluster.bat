@"%~dp0gregor.bat" cluster %*

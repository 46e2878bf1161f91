@"%~dp0gregor.bat" server-stop %*

@"%~dp0gregor.bat" acls %*

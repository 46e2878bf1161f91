@"%~dp0gregor.bat" consumer-groups %*

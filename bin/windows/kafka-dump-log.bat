@"%~dp0gregor.bat" dump-log %*

@"%~dp0gregor.bat" metadata-quorum %*

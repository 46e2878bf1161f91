@"%~dp0gregor.bat" metadata-shell %*

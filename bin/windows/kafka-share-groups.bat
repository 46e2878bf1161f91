@"%~dp0gregor.bat" share-groups %*

@"%~dp0gregor.bat" console-share-consumer %*

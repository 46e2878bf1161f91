@"%~dp0gregor.bat" verifiable-consumer %*

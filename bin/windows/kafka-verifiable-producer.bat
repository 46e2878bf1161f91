@"%~dp0gregor.bat" verifiable-producer %*

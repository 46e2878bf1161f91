@"%~dp0gregor.bat" protobuf-console-producer %*

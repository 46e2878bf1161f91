@"%~dp0gregor.bat" protobuf-console-consumer %*

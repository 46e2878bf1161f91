@"%~dp0gregor.bat" avro-console-consumer %*

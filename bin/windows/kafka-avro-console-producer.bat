@"%~dp0gregor.bat" avro-console-producer %*

@"%~dp0gregor.bat" json-schema-console-consumer %*

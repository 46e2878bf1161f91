@"%~dp0gregor.bat" json-schema-console-producer %*

@"%~dp0gregor.bat" schema-registry-start %*

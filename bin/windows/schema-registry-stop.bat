@"%~dp0gregor.bat" schema-registry-stop %*

@"%~dp0gregor.bat" zookeeper-security-migration %*

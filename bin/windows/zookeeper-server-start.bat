@"%~dp0gregor.bat" zookeeper-server-start %*

@"%~dp0gregor.bat" zookeeper-server-stop %*

@"%~dp0gregor.bat" zookeeper-shell %*

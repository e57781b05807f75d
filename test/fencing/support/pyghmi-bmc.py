"""Serves pyghmi's BMC on a free loopback port, and prints the port and then each power command.

Usage: pyghmi-bmc.py USER PASSWORD
"""
import sys

from pyghmi.ipmi.bmc import Bmc


class Server(Bmc):
    power = 'on'

    def get_power_state(self):
        return self.power

    def power_off(self):
        self.switch('off')

    def power_on(self):
        self.switch('on')

    def switch(self, power):
        self.power = power
        print(power, flush=True)


server = Server({sys.argv[1]: sys.argv[2]}, port=0, address='127.0.0.1')
# pyghmi finds its sessions by this attribute, so it must be the port that the kernel has chosen.
server.port = server.serversocket.getsockname()[1]
print(server.port, flush=True)
server.listen()

package com.example;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.holdfast.spring.HoldfastTest;
import io.holdfast.spring.HoldfastTester;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;

@HoldfastTest
class SignUpsTest {
  @Test
  void sendsWelcomeMail(@Autowired SignUps signUps, @Autowired HoldfastTester holdfast) {
    signUps.signUp("anna");
    assertEquals(1, holdfast.drain().done());
  }
}
